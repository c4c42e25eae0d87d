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
	"slices"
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
	server := http.Server{Addr: net.JoinHostPort(os.Args[1], os.Args[2]), Handler: shop(db)}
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

func shop(db *parley.Client) http.Handler {
	routes, carts := http.NewServeMux(), db.JSON[[]string]()
	routes.Handle("POST /visits/{key}", route(func(r *http.Request) (any, error) {
		return db.Increment(r.Context(), r.PathValue("key"), 1)
	}))
	routes.Handle("POST /carts/{key}/{item}", route(func(r *http.Request) (any, error) {
		_, err := carts.Update(r.Context(), r.PathValue("key"), func(seen [][]string) ([]string, error) {
			return union(append(seen, []string{r.PathValue("item")})), nil
		})
		return nil, err
	}))
	routes.Handle("GET /carts/{key}", route(func(r *http.Request) (any, error) {
		seen, _, err := carts.Get(r.Context(), r.PathValue("key"))
		return union(seen), err
	}))
	return routes
}

// A route answers with its result in JSON, or with the status that suits its error.
type route func(*http.Request) (any, error)

func (serve route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch result, err := serve(r); {
	case errors.Is(err, parley.ErrUnknown):
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		json.NewEncoder(w).Encode(result)
	}
}

// union never returns nil, which would be null in JSON.
func union(lists [][]string) []string {
	items := append([]string{}, slices.Concat(lists...)...)
	slices.Sort(items)
	return slices.Compact(items)
}
