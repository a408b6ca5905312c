package confman

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
)

// Middleware calls [View.Record] for the requests of next. A status from 500 on,
// a panic and an exceeded deadline of the request are failures. A request that
// its client cancels is not counted, unless it had already failed or panics.
//
// A panic goes on to the server. Flushing, hijacking and
// [http.ResponseController] work as they do without the middleware.
func (v *View[T]) Middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writer := &statusWriter{ResponseWriter: w, ctx: r.Context()}
		returned := false
		defer func() {
			switch {
			case writer.failed:
				v.Record(false)
			case writer.hijacked && returned:
				// The normal end of a WebSocket can cancel the request too.
				v.Record(true)
			case !writer.isCancelled():
				v.Record(returned && !writer.isOverdue())
			case !returned:
				// A reverse proxy panics with ErrAbortHandler when its client has gone.
				value := recover()
				if value != http.ErrAbortHandler {
					v.Record(false)
				}
				if value != nil {
					panic(value)
				}
			}
		}()
		next.ServeHTTP(writer.withAbilities(), r)
		returned = true
	})
}

// statusWriter notes whether a response is a failure.
type statusWriter struct {
	http.ResponseWriter
	ctx       context.Context
	hasStatus bool
	failed    bool
	hijacked  bool
}

// withAbilities is a Flusher or a Hijacker only if the inner writer is one.
func (w *statusWriter) withAbilities() http.ResponseWriter {
	_, canFlush := w.ResponseWriter.(http.Flusher)
	_, canHijack := w.ResponseWriter.(http.Hijacker)
	switch {
	case canFlush && canHijack:
		return flushHijackWriter{flushWriter{w}}
	case canFlush:
		return flushWriter{w}
	case canHijack:
		return hijackWriter{w}
	default:
		return w
	}
}

func (w *statusWriter) isCancelled() bool { return errors.Is(w.ctx.Err(), context.Canceled) }
func (w *statusWriter) isOverdue() bool   { return errors.Is(w.ctx.Err(), context.DeadlineExceeded) }

func (w *statusWriter) WriteHeader(status int) {
	isFinal := status >= http.StatusOK || status == http.StatusSwitchingProtocols
	if isFinal && !w.hasStatus {
		w.hasStatus = true
		// Handlers often respond with 500 because the client has cancelled their work.
		w.failed = status >= http.StatusInternalServerError && !w.isCancelled()
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *statusWriter) Write(data []byte) (int, error) {
	w.hasStatus = true
	return w.ResponseWriter.Write(data)
}

func (w *statusWriter) WriteString(text string) (int, error) {
	w.hasStatus = true
	return io.WriteString(w.ResponseWriter, text)
}

// ReadFrom lets the server use sendfile.
func (w *statusWriter) ReadFrom(source io.Reader) (int64, error) {
	written, err := io.Copy(w.ResponseWriter, source)
	w.hasStatus = w.hasStatus || written > 0
	return written, err
}

func (w *statusWriter) FlushError() error {
	err := http.NewResponseController(w.ResponseWriter).Flush()
	w.hasStatus = w.hasStatus || !errors.Is(err, http.ErrNotSupported)
	return err
}

// CloseNotify serves the frameworks that still assert this deprecated interface.
func (w *statusWriter) CloseNotify() <-chan bool {
	if notifier, ok := w.ResponseWriter.(interface{ CloseNotify() <-chan bool }); ok {
		return notifier.CloseNotify()
	}
	return nil
}

func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *statusWriter) hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffer, err := http.NewResponseController(w.ResponseWriter).Hijack()
	if err == nil {
		w.hasStatus = true
		w.hijacked = true
	}
	return conn, buffer, err
}

type (
	flushWriter       struct{ *statusWriter }
	hijackWriter      struct{ *statusWriter }
	flushHijackWriter struct{ flushWriter }
)

func (w flushWriter) Flush() { _ = w.FlushError() }

func (w hijackWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) { return w.hijack() }

func (w flushHijackWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) { return w.hijack() }
