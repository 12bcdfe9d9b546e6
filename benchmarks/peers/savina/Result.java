package savina;

/**
 * Carries an actor's share of the workload's result towards the root. The retries count how often a
 * request was refused or postponed, which depends on the scheduling of the actors.
 */
record Result(long value, long retries) {}
