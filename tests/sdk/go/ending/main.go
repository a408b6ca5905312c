// Ending opens a view of a namespace, and ends in the way that its second argument names.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"confman.invalid/confman"
)

var errPlanned = errors.New("planned failure")

func main() {
	if err := run(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(namespace, way string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	config, err := confman.Live[map[string]any](ctx, namespace)
	if err != nil {
		return err
	}
	switch way {
	case "no-close":
		return nil
	case "panic-with-plain-close":
		defer config.Close()
		panic(errPlanned)
	case "goexit":
		defer os.Exit(1)
	}
	defer func() { config.CloseWithError(err) }()

	switch way {
	case "return":
	case "sigterm":
		if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
			return err
		}
		<-ctx.Done()
	case "recovered-panic":
		defer func() { log.Print(recover()) }()
		panic(errPlanned)
	case "error":
		return errPlanned
	case "error-after-close":
		config.Close()
		return errPlanned
	case "close-after-error":
		config.CloseWithError(errPlanned)
	case "panic":
		panic(errPlanned)
	case "runtime-error":
		log.Print(os.Args[3])
	case "fatal":
		log.Fatal(errPlanned)
	case "goexit":
		runtime.Goexit()
	case "goroutine":
		go func() { panic(errPlanned) }()
		<-ctx.Done()
	case "goroutine-with-done":
		var workers sync.WaitGroup
		workers.Add(1)
		go func() {
			defer workers.Done()
			panic(errPlanned)
		}()
		workers.Wait()
	case "goroutine-with-slow-cleanup":
		go func() {
			defer time.Sleep(time.Hour)
			defer stop()
			panic(errPlanned)
		}()
		<-ctx.Done()
	default:
		log.Fatal("unknown way to end: ", way)
	}
	return nil
}
