package confman

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestMiddlewareCounts(t *testing.T) {
	ok, failed := Outcomes{OK: 1}, Outcomes{Failed: 1}
	panics := map[string]any{"panic": "planned", "abort": http.ErrAbortHandler}
	for steps, want := range map[string]Outcomes{
		"":             ok,
		"404":          ok,
		"write 500":    ok,
		"flush 500":    ok,
		"copy 500":     ok,
		"500 200":      failed,
		"103 503":      failed,
		"write panic":  failed,
		"abort":        failed,
		"500 cancel":   failed,
		"cancel panic": failed,
		"cancel":       {},
		"cancel 500":   {},
		"cancel abort": {},
	} {
		t.Run(steps, func(t *testing.T) {
			view := must(Fixed[struct{}](nil))
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			var thrown any
			handler := func(w http.ResponseWriter, _ *http.Request) {
				for step := range strings.FieldsSeq(steps) {
					switch step {
					case "write":
						must(w.Write([]byte("a")))
					case "copy":
						must(w.(io.ReaderFrom).ReadFrom(strings.NewReader("a")))
					case "flush":
						w.(http.Flusher).Flush()
					case "cancel":
						cancel()
					case "panic", "abort":
						thrown = panics[step]
						panic(thrown)
					default:
						w.WriteHeader(must(strconv.Atoi(step)))
					}
				}
			}
			defer func() {
				equal(t, recover(), thrown)
				equal(t, view.Outcomes(), want)
			}()
			request := httptest.NewRequest(http.MethodGet, "/", nil).WithContext(ctx)
			view.Middleware(http.HandlerFunc(handler)).ServeHTTP(httptest.NewRecorder(), request)
		})
	}
}

func TestMiddlewareCountsADeadlineAndInventsNoAbility(t *testing.T) {
	view := must(Fixed[struct{}](nil))
	handler := view.Middleware(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch w.(type) {
		case http.Flusher, http.Hijacker:
			t.Errorf("%T can do more than the writer of TimeoutHandler", w)
		}
		<-r.Context().Done()
	}))
	request := httptest.NewRequest(http.MethodGet, "/", nil)
	http.TimeoutHandler(handler, time.Millisecond, "").ServeHTTP(httptest.NewRecorder(), request)
	eventually(t, view.Outcomes, Outcomes{Failed: 1})
}

func TestMiddlewareFlushesAndHijacks(t *testing.T) {
	view := must(Fixed[struct{}](nil))
	hasHeader := make(chan struct{})
	server := httptest.NewServer(view.Middleware(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		equal(t, http.NewResponseController(w).SetWriteDeadline(time.Time{}), nil)
		w.Header().Set("Content-Length", "3")
		w.(http.Flusher).Flush()
		<-hasHeader
		conn, _, err := w.(http.Hijacker).Hijack()
		defer must(conn, err).Close()
		must(io.WriteString(conn, "raw"))
	})))
	defer server.Close()

	response := must(server.Client().Get(server.URL))
	defer response.Body.Close()
	close(hasHeader)
	equal(t, string(must(io.ReadAll(response.Body))), "raw")
	eventually(t, view.Outcomes, Outcomes{OK: 1})
}

func TestMiddlewareCountsAHijackedConnectionThatItsClientEnds(t *testing.T) {
	view := must(Fixed[struct{}](nil))
	handler := view.Middleware(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, buffer, err := w.(http.Hijacker).Hijack()
		defer must(conn, err).Close()
		must(io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n"))
		must(io.ReadAll(buffer))
	}))
	served := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer close(served)
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()

	must(server.Client().Get(server.URL)).Body.Close()
	<-served
	equal(t, view.Outcomes(), Outcomes{OK: 1})
}
