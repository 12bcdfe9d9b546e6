package savina;

/** The messages without fields. Each corresponds to an empty struct in the Go files. */
enum Signal {
  START,
  FINISH,
  PONG,
  INCREMENT,
  PRODUCE,
  GRANTED,
  REFUSED,
  WAIT,
  NEXT,
  CUT_BEGUN,
  CUT_DONE,
  TABLE_FREE,
  ADVANCE,
  CONFIRMED,
  GROW,
  TRAVERSE
}
