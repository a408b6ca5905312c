// Shop is the service of src/docs/sdk-go.md. While its pool size is 2, it fails as SHOP_FAILURE says.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"confman.invalid/confman"
)

type Settings struct {
	Pool Pool `json:"pool"`
}

type Pool struct {
	Size int `json:"size" confman:",required"`
}

func (p Pool) Validate() error {
	if p.Size < 1 {
		return errors.New("the size must be at least 1")
	}
	return nil
}

var errPlanned = errors.New("the pool cannot be opened")

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	config, err := confman.Live[Settings](ctx, os.Getenv("SHOP_NAMESPACE"), confman.Cache(os.Getenv("SHOP_CACHE")))
	if err != nil {
		return err
	}
	defer func() { config.CloseWithError(err) }()

	if failure(config.Get()) == "start" {
		return errPlanned
	}
	failed := make(chan error, 2)
	panics := make(chan error, 2)
	apply := func(settings *Settings) {
		switch failure(settings) {
		case "error":
			failed <- errPlanned
		case "panic":
			panics <- errPlanned
		case "fatal":
			log.Fatal(errPlanned)
		case "goroutine":
			go func() { panic(errPlanned) }()
		}
	}
	config.OnChange(apply)
	apply(config.Get())

	server := &http.Server{
		Addr:    net.JoinHostPort(os.Getenv("SHOP_HOST"), os.Getenv("SHOP_PORT")),
		Handler: config.Middleware(routes(config)),
	}
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case err := <-panics:
		panic(err)
	case <-ctx.Done():
	}

	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := server.Shutdown(grace); err != nil {
		log.Print("some requests were cut off: ", err)
	}
	return nil
}

func routes(config *confman.View[Settings]) http.Handler {
	var requests atomic.Uint64
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		settings := config.Get()
		w.Header().Set("Content-Type", "application/json")
		if failure(settings) == "requests" && requests.Add(1)%10 < 3 {
			w.WriteHeader(http.StatusInternalServerError)
		}
		if err := json.NewEncoder(w).Encode(settings); err != nil {
			log.Print(err)
		}
	})
	return mux
}

func failure(settings *Settings) string {
	if settings.Pool.Size != 2 {
		return ""
	}
	return os.Getenv("SHOP_FAILURE")
}
