package confman_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"syscall"
	"time"

	"confman.invalid/confman"
)

type Settings struct {
	Pool struct {
		Size int           `confman:",required"`
		Idle time.Duration `default:"30s"`
	}
}

func ExampleLive() {
	run := func() (err error) {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()

		config, err := confman.Live[Settings](ctx, "shop/prod", confman.Cache("shop.cache"))
		if err != nil {
			return err
		}
		defer func() { config.CloseWithError(err) }()

		config.OnChange(func(settings *Settings) { fmt.Println("new size:", settings.Pool.Size) })
		fmt.Println("size:", config.Get().Pool.Size)
		<-ctx.Done()
		return nil
	}
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func ExampleFixed() {
	config, err := confman.Fixed[Settings](map[string]any{"POOL_SIZE": "10"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(config.Set("POOL_IDLE", 60))
	fmt.Println(config.Get().Pool)
	// Output:
	// POOL_IDLE does not fit: expected a duration with its unit: ns, us, ms, s, m or h
	// {10 30s}
}

func ExampleError() {
	_, err := confman.Fixed[Settings](nil)
	fmt.Println(errors.Is(err, confman.ErrMisfit))

	if details, ok := errors.AsType[*confman.Error](err); ok {
		fmt.Println(details.Key)
	}
	// Output:
	// true
	// pool.size
}

func ExampleView_Middleware() {
	config, err := confman.Fixed[Settings](map[string]any{"pool.size": 10})
	if err != nil {
		log.Fatal(err)
	}
	handler := config.Middleware(http.NotFoundHandler())
	handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil))
	fmt.Printf("%+v\n", config.Outcomes())
	// Output: {OK:1 Failed:0}
}
