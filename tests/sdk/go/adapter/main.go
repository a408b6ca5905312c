// Adapter connects the Go SDK to the suite of src/docs/sdk-contract.md.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"sync"

	"confman.invalid/confman"
)

type values map[string]any

func (v values) Validate() error {
	pool, _ := v["pool"].(map[string]any)
	number, _ := pool["size"].(json.Number)
	if size, err := number.Float64(); err == nil && size < 1 {
		return fmt.Errorf("refused by parse: %v", v)
	}
	return nil
}

type arguments struct {
	Namespace, Prefix, Cache         string
	Own, Resolve, Flat, CacheSecrets bool
	Throws, Load                     bool
	RestartKeys                      []string
}

func (a arguments) options() []confman.Option {
	options := []confman.Option{confman.Prefix(a.Prefix), confman.Cache(a.Cache), confman.RestartKeys(a.RestartKeys...)}
	if a.Own {
		options = append(options, confman.Own())
	}
	if a.Resolve {
		options = append(options, confman.Resolve())
	}
	if a.Flat {
		options = append(options, confman.Flat())
	}
	if a.CacheSecrets {
		options = append(options, confman.CacheSecrets())
	}
	return options
}

// history collects what other goroutines see.
type history struct {
	mu    sync.Mutex
	items []any
}

func (h *history) add(item any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.items = append(h.items, item)
}

func (h *history) all() []any {
	h.mu.Lock()
	defer h.mu.Unlock()
	return append([]any{}, h.items...)
}

func main() {
	var args arguments
	if err := json.Unmarshal([]byte(os.Args[len(os.Args)-1]), &args); err != nil {
		log.Fatal(err)
	}
	run := serve
	if args.Load {
		run = load
	}
	if err := run(args); err != nil {
		show(values{"error": describe(err)})
	}
}

func load(args arguments) error {
	value, err := confman.Load[values](context.Background(), args.Namespace, args.options()...)
	if err == nil {
		show(values{"value": value})
	}
	return err
}

func serve(args arguments) error {
	var changes, warnings history
	collect := func(_ []string, attr slog.Attr) slog.Attr {
		if err, ok := attr.Value.Any().(error); ok {
			warnings.add(describe(err))
		}
		return attr
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{ReplaceAttr: collect})))

	view, err := confman.Live[values](context.Background(), args.Namespace, args.options()...)
	if err != nil {
		return err
	}
	leavesOpen := false
	defer func() {
		if !leavesOpen {
			view.Close()
		}
	}()
	if args.Throws {
		view.OnChange(func(value *values) { panic(fmt.Sprint(value)) })
	}
	view.OnChange(func(value *values) { changes.add(value) })

	input := json.NewDecoder(os.Stdin)
	for {
		show(values{
			"current": view.Status().Current, "needsRestart": append([]string{}, view.NeedsRestart()...),
			"value": view.Get(), "changes": changes.all(), "errors": warnings.all(),
		})
		var command struct {
			Do, Reason string
			OK, Failed int
		}
		if err := input.Decode(&command); err != nil {
			log.Fatal(err)
		}
		switch command.Do {
		case "reject":
			view.Reject(view.Get(), command.Reason)
		case "record":
			for i := range command.OK + command.Failed {
				view.Record(i < command.OK)
			}
		case "crash":
			panic("crash")
		case "close":
			return nil
		case "return":
			leavesOpen = true
			return nil
		}
	}
}

// describe includes all causes, so that the suite finds a secret in any of them.
func describe(err error) values {
	var known *confman.Error
	if !errors.As(err, &known) {
		panic(err)
	}
	message := err.Error()
	for cause := errors.Unwrap(err); cause != nil; cause = errors.Unwrap(cause) {
		message += fmt.Sprintf("\n%#v", cause)
	}
	return values{"kind": known.Kind, "message": message}
}

func show(line values) {
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}
