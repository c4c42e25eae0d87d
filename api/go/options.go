package parley

import (
	"cmp"
	"net/url"
	"strconv"
	"time"
)

// Level says how many replicas must answer. It is one of the constants, or a number such as "2".
type Level string

// The consistency levels that have a name.
const (
	Any         Level = "any"          // A hint on any node is enough for a write.
	One         Level = "one"          // one replica
	LocalQuorum Level = "local_quorum" // a majority in the client's data centre
	Quorum      Level = "quorum"       // a majority of all replicas
	EachQuorum  Level = "each_quorum"  // a majority in each data centre
	All         Level = "all"          // every replica
	Serial      Level = "serial"       // in one order with the key's conditions and commands
)

// Expiry says when a value ends. The zero value stands for the default of the keyspace.
type Expiry struct {
	field, text string // of HTTP and JSON
	words       []any  // of a command
	mistake     string // why calls refuse it
}

func (x Expiry) check() *Error {
	if x.mistake != "" {
		return invalid("%s", x.mistake)
	}
	return nil
}

// After returns the expiry that is d after the write, rounded up to a millisecond. Calls refuse a
// positive d below a millisecond, which is most likely a number without its unit.
func After(d time.Duration) Expiry {
	if d > 0 && d < time.Millisecond {
		return Expiry{mistake: "the expiry of " + d.String() + " is below a millisecond: give it a unit, as in 60*time.Second"}
	}
	ms := d.Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return Expiry{field: "ttl", text: strconv.FormatInt(ms, 10) + "ms", words: []any{"PX", ms}}
}

// At returns the expiry at a time of the cluster's clock. Calls refuse the zero time.
func At(t time.Time) Expiry {
	if t.IsZero() {
		return Expiry{mistake: "the time of the expiry is zero: use Never for a value that stays"}
	}
	return Expiry{field: "expires_at", text: SortableTime(t), words: []any{"PXAT", t.UnixMilli()}}
}

// Never returns the expiry of a value that stays, even if its keyspace has a TTL.
func Never() Expiry { return Expiry{field: "ttl", text: "never"} }

// Option changes one call. A call that has no use for an option fails with [ErrInvalid].
type Option struct {
	name string
	set  func(*options)
}

type options struct {
	level, orLevel                   Level
	timeout, lease, wait             time.Duration
	background, trace, memory        bool
	replacesAll, keysOnly, countOnly bool
	noRenewal                        bool
	context                          Context
	atLeast                          []Context
	atLeastEach                      map[string][]Context
	expiry                           Expiry
	opID, holder, position           string
	retryAge                         time.Duration
	firstSent                        time.Time
	receipt                          *Receipt
	filter                           string // the parameters of a listing
	pageSize, limit                  int
}

// These lists name the options that calls take. Each name stands between blanks.
const (
	forAll      = " WithTimeout "
	forRequests = forAll + "WithLevel InBackground "
	forKey      = forRequests + "WithTrace AtLeast OrLevel "
	forDelete   = forKey + "Replacing InMemory WithOpID WithRetryAge "
	forPut      = forDelete + "ReplacingAll WithExpiry "
	forQuery    = forKey + "StoreReceipt "
	forCommands = forQuery + "WithOpID WithFirstSent "
	forScan     = forRequests + "PageSize KeysOnly Matching "
	forRange    = forRequests + "PageSize KeysOnly From To Reverse "
	forLock     = forAll + "WithLease WithWait WithHolder WithoutRenewal "
)

// WithLevel sets the consistency level, in place of the client's or the keyspace's.
func WithLevel(level Level) Option { return Option{"WithLevel", func(o *options) { o.level = level }} }

// WithTimeout sets the timeout, in place of the client's. A context can only shorten a call.
func WithTimeout(d time.Duration) Option {
	return Option{"WithTimeout", func(o *options) { o.timeout = d }}
}

// InBackground makes the request give way to others under overload.
func InBackground() Option { return Option{"InBackground", func(o *options) { o.background = true }} }

// WithTrace fills [Info.Trace]. It is for calls on one key, apart from updates of CRDTs.
func WithTrace() Option { return Option{"WithTrace", func(o *options) { o.trace = true }} }

// OrLevel names a lower level that will do for a get if its level cannot be met. With [AtLeast] or
// in a session, it also allows a degraded result if a replica that may be needed is out of reach.
func OrLevel(level Level) Option { return Option{"OrLevel", func(o *options) { o.orLevel = level }} }

// AtLeast makes a call see no older state of its key than up to four contexts of earlier reads or
// receipts, unless the result is degraded. A session refuses it, since it does this by itself.
func AtLeast(contexts ...Context) Option {
	return Option{"AtLeast", func(o *options) { o.atLeast = contexts }}
}

// AtLeastEach is [AtLeast] for some of the keys of GetMany.
func AtLeastEach(byKey map[string][]Context) Option {
	return Option{"AtLeastEach", func(o *options) { o.atLeastEach = byKey }}
}

// Replacing makes a put or delete replace exactly what the read with this context saw, without a
// read of its own. [NoContext] and the empty context replace nothing, which suits a new key.
func Replacing(seen Context) Option {
	return Option{"Replacing", func(o *options) { o.context = cmp.Or(seen, NoContext) }}
}

// ReplacingAll makes a put without a context replace all siblings, rather than fail.
func ReplacingAll() Option { return Option{"ReplacingAll", func(o *options) { o.replacesAll = true }} }

// WithExpiry gives the written value an expiry. A write never keeps the key's old one.
func WithExpiry(expiry Expiry) Option {
	return Option{"WithExpiry", func(o *options) { o.expiry = expiry }}
}

// InMemory lets a put or delete return before the disks of its replicas have it. Reads find it only
// once they do.
func InMemory() Option { return Option{"InMemory", func(o *options) { o.memory = true }} }

// WithOpID names a write by a UUID, under which a repetition of the call applies nothing twice. A
// put or delete then needs [Replacing]. A condition or command needs your own id from its first
// call on, and is recognised for ten minutes.
func WithOpID(id string) Option { return Option{"WithOpID", func(o *options) { o.opID = id }} }

// WithRetryAge tells how long ago a put or delete under this op-id was first sent. Without it, a
// repetition can bring back a value that was deleted since. The client knows the age of the last
// 10,000 op-ids that its errors have told, so you need it only in another process, or after those.
func WithRetryAge(age time.Duration) Option {
	return Option{"WithRetryAge", func(o *options) { o.retryAge = cmp.Or(age, time.Nanosecond) }}
}

// WithFirstSent gives the time of the first call under the op-id of a condition or command. Pass
// the same one each time. Without it, a key takes only 256 of your op-ids in ten minutes.
func WithFirstSent(t time.Time) Option {
	return Option{"WithFirstSent", func(o *options) { o.firstSent = t }}
}

// StoreReceipt makes a successful call on a counter, set or map store its receipt, which tells
// whether the result is degraded.
func StoreReceipt(to *Receipt) Option {
	return Option{"StoreReceipt", func(o *options) { o.receipt = to }}
}

// PageSize sets the maximum of rows in one request of a listing, from 1 to 10,000. It is 1,000.
func PageSize(rows int) Option { return Option{"PageSize", func(o *options) { o.pageSize = rows }} }

// Limit ends a range after this many rows.
func Limit(rows int) Option { return Option{"Limit", func(o *options) { o.limit = rows }} }

// KeysOnly leaves the values out of a listing.
func KeysOnly() Option { return Option{"KeysOnly", func(o *options) { o.keysOnly = true }} }

// CountOnly makes a page have only the number of its rows.
func CountOnly() Option { return Option{"CountOnly", func(o *options) { o.countOnly = true }} }

// Matching makes a scan list only keys that match a pattern with *, ? and [...], as in Redis.
func Matching(pattern string) Option { return filter("Matching", "match", pattern) }

// From sets the lower bound of a range, a whole key that is included. DeleteRange refuses "".
func From(key string) Option { return filter("From", "from", key) }

// To sets the upper bound of a range, a whole key that is excluded. DeleteRange refuses "".
func To(key string) Option { return filter("To", "to", key) }

// Reverse makes the highest key of a range come first. The bounds keep their meaning.
func Reverse() Option { return filter("Reverse", "reverse", "true") }

func filter(name, field, text string) Option {
	return Option{name, func(o *options) { o.filter += "&" + field + "=" + url.QueryEscape(text) }}
}

// Resume begins a watch at the position of an earlier one, or with all keys for "start".
func Resume(position string) Option {
	return Option{"Resume", func(o *options) { o.position = position }}
}

// WithLease sets the time after which others can take a lock that was not renewed. It is 30 seconds.
func WithLease(d time.Duration) Option { return Option{"WithLease", func(o *options) { o.lease = d }} }

// WithWait limits the wait for a lock, which otherwise lasts as long as the context. 0 is one try.
func WithWait(d time.Duration) Option { return Option{"WithWait", func(o *options) { o.wait = d }} }

// WithHolder gives a lock's holder a name, which is shown to those who are refused.
func WithHolder(name string) Option {
	return Option{"WithHolder", func(o *options) { o.holder = name + "/" }}
}

// WithoutRenewal leaves the renewal of a lock to [Lock.Renew].
func WithoutRenewal() Option {
	return Option{"WithoutRenewal", func(o *options) { o.noRenewal = true }}
}

// parameter returns a part of a query, or nothing for an empty text.
func parameter[T ~string](name string, text T) string {
	if text == "" {
		return ""
	}
	return "&" + name + "=" + url.QueryEscape(string(text))
}

// when returns a part of a query if it is wanted.
func when(wanted bool, part string) string {
	if wanted {
		return "&" + part
	}
	return ""
}
