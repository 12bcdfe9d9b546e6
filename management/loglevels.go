package management

import (
	"io"
	"net/http"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
)

type logLevelsHandler struct {
	sys    *actor.System
	writes bool
}

func (h logLevelsHandler) list(w http.ResponseWriter, _ *http.Request) {
	sys := h.sys
	body := adminapi.LogLevels{Level: levelName(sys.LogLevel("")), Paths: map[string]string{}, Writes: h.writes}
	for path, level := range sys.LogLevels() {
		if path != "" {
			body.Paths[path] = levelName(level)
		}
	}
	writeJSON(w, http.StatusOK, body)
}

// loggerOf returns the actor path in r's logger parameter, or "" if the request applies to the
// whole node. The name of a logging library, which Akka Management expects in the URL path, is
// ignored.
func loggerOf(r *http.Request) string {
	if name := r.FormValue("logger"); !strings.EqualFold(name, "ROOT") {
		return name
	}
	return ""
}

// get responds with the log level of the requested logger, in plain text as Akka Management does.
func (h logLevelsHandler) get(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, levelName(h.sys.LogLevel(loggerOf(r))))
}

func (h logLevelsHandler) set(w http.ResponseWriter, r *http.Request) {
	level, ok := levelOf(r.FormValue("level"))
	if !ok {
		writeError(w, r, http.StatusBadRequest,
			"unknown level: choose TRACE, DEBUG, INFO, WARN, ERROR, OFF, or DEFAULT to take back what was set")
		return
	}
	if err := h.sys.SetLogLevel(loggerOf(r), level); err != nil {
		writeError(w, r, http.StatusBadRequest, err.Error())
		return
	}
	h.get(w, r)
}

// levelNames maps log levels to the names that Akka uses for them.
var levelNames = map[zerolog.Level]string{
	zerolog.TraceLevel: "TRACE", zerolog.DebugLevel: "DEBUG", zerolog.InfoLevel: "INFO", zerolog.WarnLevel: "WARN",
	zerolog.ErrorLevel: "ERROR", zerolog.Disabled: "OFF", zerolog.NoLevel: "DEFAULT",
}

func levelName(level zerolog.Level) string {
	if name, ok := levelNames[level]; ok {
		return name
	}
	return strings.ToUpper(level.String())
}

func levelOf(name string) (zerolog.Level, bool) {
	name = strings.ToUpper(name)
	switch name {
	case "WARNING":
		return zerolog.WarnLevel, true
	case "ALL":
		return zerolog.TraceLevel, true
	}
	for level, known := range levelNames {
		if name == known {
			return level, true
		}
	}
	return zerolog.NoLevel, false
}
