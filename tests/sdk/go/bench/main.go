// Bench serves "scripts/sdk bench", which sets each size that it prints.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"runtime"

	"confman.invalid/confman"
)

type settings struct {
	Pool struct{ Size int }
}

func main() {
	view, err := confman.Live[settings](context.Background(), os.Args[1], confman.Cache("cache"))
	if err != nil {
		log.Fatal(err)
	}
	defer view.Close()

	changes := make(chan *settings)
	view.OnChange(func(value *settings) { changes <- value })
	for count := 1; count <= 10_500; count++ {
		fmt.Println(count + 1)
		<-changes
		if count%5000 == 500 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			fmt.Printf("after %d updates: %d KiB of heap, %d goroutines\n", count, stats.HeapAlloc/1024, runtime.NumGoroutine())
		}
	}
}
