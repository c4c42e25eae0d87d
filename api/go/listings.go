package parley

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"strconv"
)

// Row is a key in a listing or an event.
type Row struct {
	Key     string
	Values  []Value // none after KeysOnly, or for a deleted key
	Context Context // empty in a scan, and after KeysOnly
}

// Page is one part of a listing. It may be short or empty, and still not be the last.
type Page struct {
	Rows     []Row
	Count    int    // the number of rows, also after CountOnly
	Next     string // the cursor of the next page, for any node, and empty only at the end
	Level    Level  // the level that was met
	Degraded bool   // No majority has answered, so keys may be missing.
	Skipped  int    // the deleted or expired rows that a page of a range has passed over
}

// Scan yields the keys that begin with prefix, in no useful order. A key that is there all the time
// comes exactly once, though the level One may miss it. Each page has the timeout. An error is the
// last thing that it yields.
func (db *Client) Scan(ctx context.Context, prefix string, options ...Option) iter.Seq2[Row, error] {
	return db.rows(ctx, "scan", prefix, forScan, options)
}

// ScanPage returns the page of a scan at a cursor, which is empty for the first one. After an
// error, the same cursor stays valid.
func (db *Client) ScanPage(ctx context.Context, prefix, cursor string, options ...Option) (Page, error) {
	return run(ctx, &db.Keys, "scan_page", "", forScan+"CountOnly ", options, func(c *call) (Page, *Error) {
		return c.page("scan", prefix, cursor)
	})
}

// Range yields rows of one sorted partition, in the order of their keys. The prefix includes the
// keyspace's separator, as in "ann/". Each page has the timeout. An error is the last thing that it
// yields.
func (db *Client) Range(ctx context.Context, prefix string, options ...Option) iter.Seq2[Row, error] {
	return db.rows(ctx, "range", prefix, forRange+"Limit ", options)
}

// RangePage returns the page of a range at a cursor, as [Client.ScanPage] does for a scan.
func (db *Client) RangePage(ctx context.Context, prefix, cursor string, options ...Option) (Page, error) {
	return run(ctx, &db.Keys, "range_page", "", forRange+"CountOnly ", options, func(c *call) (Page, *Error) {
		return c.page("range", prefix, cursor)
	})
}

func (db *Client) rows(ctx context.Context, name, prefix, takes string, options []Option) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		for cursor, count, limit := "", 0, 1; count < limit; {
			page, err := run(ctx, &db.Keys, name, "", takes, options, func(c *call) (Page, *Error) {
				if limit = c.limit; limit == 0 {
					return Page{}, nil
				}
				c.pageSize = min(c.pageSize, limit-count)
				return c.page(name, prefix, cursor)
			})
			if err != nil {
				yield(Row{}, err)
				return
			}
			for _, row := range page.Rows {
				if !yield(row, nil) {
					return
				}
			}
			if cursor, count = page.Next, count+len(page.Rows); cursor == "" {
				return
			}
		}
	}
}

func (c *call) listing(kind kind, method, suffix string, level Level, prefix string) *request {
	r := c.request(kind, method, suffix, level)
	r.query += parameter("prefix", prefix) + c.filter + "&limit=" + strconv.Itoa(c.pageSize) + when(c.countOnly, "count")
	return r
}

func (c *call) page(name, prefix, cursor string) (Page, *Error) {
	r := c.listing(reading, http.MethodGet, "", c.cluster.config.ReadLevel, prefix)
	if name == "scan" {
		r.query += parameter("from", cursor) + when(!c.keysOnly && !c.countOnly, "values&with_versions")
	} else {
		r.path, r.query = r.path+":range", r.query+parameter("after", cursor)+when(c.keysOnly, "values=false")
	}
	a, e := c.send(r)
	if e != nil {
		return Page{}, e
	}
	page := Page{Count: a.Count, Next: a.Next, Level: a.Level, Degraded: a.Degraded, Skipped: a.Skipped}
	for _, row := range append(a.Rows, a.Keys...) {
		page.Rows = append(page.Rows, row.row())
	}
	return page, nil
}

// Deleted is the result of DeleteRange.
type Deleted struct {
	Rows     int  // how many are known to be deleted, also after an error
	Degraded bool // Only one replica has listed some of them, so others may remain.
}

// DeleteRange deletes the rows that Range would list. It is not atomic, and each page has the
// timeout. It ignores a client's WriteLevel of one replica, since that replica may lack rows. If it
// fails after some rows, the outcome is Unknown; call it again.
func (db *Client) DeleteRange(ctx context.Context, prefix string, options ...Option) (Deleted, error) {
	return run(ctx, &db.Keys, "delete_range", "", forRequests+"PageSize From To InMemory ", options, func(c *call) (out Deleted, e *Error) {
		level := c.cluster.config.WriteLevel
		if level == Any || level == One || level == "1" {
			level = ""
		}
		for cursor := ""; ; c.restart() {
			// No page is sent twice: a late copy would delete rows that were written after this call.
			r := c.listing(once, http.MethodDelete, ":range", level, prefix)
			r.query += parameter("after", cursor) + when(c.memory, "durability=memory")
			a, e := c.send(r)
			if e != nil {
				a = cmp.Or(e.answer, new(answer))
			}
			out.Rows, out.Degraded, cursor = out.Rows+a.Deleted, out.Degraded || a.Degraded, a.Next
			if e != nil && out.Rows > 0 {
				e.Outcome, e.Message = Unknown, e.Message+"; some rows are deleted: repeat the call"
			}
			if e != nil || cursor == "" {
				return out, e
			}
		}
	})
}
