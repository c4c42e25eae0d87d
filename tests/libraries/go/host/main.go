// The host is a web server on net/http with one client, for tests/python/libraries_test.py:
//
//	host ADDRESS PORT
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
	"sort"
	"strings"
	"syscall"
	"time"

	parley "parley.example/parley.git/api/go"
)

func main() {
	db, err := parley.Open(parley.Config{Timeout: 10 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	server := http.Server{Addr: net.JoinHostPort(os.Args[1], os.Args[2]), Handler: shop{db}}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-ctx.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Fatal(err)
	}
}

type shop struct{ db *parley.Client }

func (s shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, path, carts := r.Context(), strings.Split(r.URL.Path, "/")[1:], parley.JSON[[]string](s.db)
	var result any
	var err error
	switch route := r.Method + " " + path[0]; {
	case route == "POST visits" && len(path) == 2:
		result, err = s.db.Increment(ctx, path[1], 1)
	case route == "POST carts" && len(path) == 3:
		_, err = carts.Update(ctx, path[1], func(seen [][]string) ([]string, error) {
			return union(append(seen, path[2:])), nil
		})
	case route == "GET carts" && len(path) == 2:
		var seen [][]string
		seen, _, err = carts.Get(ctx, path[1])
		result = union(seen)
	default:
		http.NotFound(w, r)
		return
	}
	switch {
	case errors.Is(err, parley.ErrUnknown):
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		json.NewEncoder(w).Encode(result)
	}
}

func union(lists [][]string) []string {
	items, has := []string{}, map[string]bool{}
	for _, list := range lists {
		for _, item := range list {
			if !has[item] {
				items, has[item] = append(items, item), true
			}
		}
	}
	sort.Strings(items)
	return items
}
