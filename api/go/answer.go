package parley

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
)

var answerOptions = json.JoinOptions(json.MatchCaseInsensitiveNames(true), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// decode reads the JSON of a node in one pass, since all the types below take it from one decoder.
func decode(text []byte, into any) error { return json.Unmarshal(text, into, answerOptions) }

// An answer has the fields of all JSON that nodes answer about keys.
type answer struct {
	Receipt
	Outcome Outcome
	Error   *struct {
		Code, Message string
		RetryAfterMs  int64 `json:"retry_after_ms"`
	}
	Decided, Changed bool
	WillFinish       bool  `json:"will_finish"`
	FirstSent        int64 `json:"first_sent"`
	Found            *bool
	Values           valueList
	Replies          replyList
	Rows, Keys       []wireRow
	Count, Deleted   int
	Skipped          int
	FromHint         bool `json:"from_hint"`
	Asked, Answered  int
	Agreed, Repaired int
	Next             string
	Answers          []struct {
		Status int
		Body   answer
	}
	isCut  bool    // The headers had no room for the context or version.
	other  any     // what the request's `into` has made
	stream *stream // of a watch
}

func (a *answer) read() Read {
	return Read{a.Info, a.Values, a.FromHint, a.Required, a.Asked, a.Answered, a.Agreed, a.Repaired}
}

// A wireRow is a row of a listing, or an event of a watch.
type wireRow struct {
	Event     string
	Key       string
	KeyBase64 []byte `json:"key_base64"`
	Values    valueList
	Context   Context
}

func (r wireRow) row() Row { return Row{r.Key + string(r.KeyBase64), r.Values, r.Context} }

type valueList []Value

func (list *valueList) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	var wire []struct {
		Type, Version string
		Value         *content
		ValueBase64   *content `json:"value_base64"`
		Siblings      map[string][]string
		ExpiresAt     time.Time `json:"expires_at"`
		TTLMs         int64     `json:"ttl_ms"`
	}
	err := json.UnmarshalDecode(in, &wire)
	*list = make(valueList, len(wire))
	for i := 0; i < len(wire) && err == nil; i++ {
		w := wire[i]
		if w.Value == nil && w.ValueBase64 == nil {
			return errors.New("a value has no content")
		}
		value := Value(*cmp.Or(w.ValueBase64, w.Value))
		value.Type, value.Siblings, value.Version, value.ExpiresAt = cmp.Or(w.Type, "string"), w.Siblings, w.Version, w.ExpiresAt
		if value.TTL = time.Duration(w.TTLMs) * time.Millisecond; w.ValueBase64 != nil {
			value = value.recoded(func(text string) string {
				bytes, failure := base64.StdEncoding.DecodeString(text)
				err = cmp.Or(err, failure)
				return string(bytes)
			})
		}
		(*list)[i] = value
	}
	return err
}

// A content has the data, the members or the fields of a value.
type content Value

func (c *content) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	switch in.PeekKind() {
	case '[':
		return json.UnmarshalDecode(in, &c.Members)
	case '{':
		return json.UnmarshalDecode(in, &c.Fields)
	}
	text, err := in.ReadValue()
	if text.Kind() == '"' {
		c.Data, err = jsontext.AppendUnquote(make([]byte, 0, len(text)), text)
	} else {
		c.Data = slices.Clone(text)
	}
	return err
}

type replyList []any

func (list *replyList) UnmarshalJSONFrom(in *jsontext.Decoder) error {
	reply, err := readReply(in)
	*list, _ = reply.([]any)
	return err
}

func readReply(in *jsontext.Decoder) (any, error) {
	switch token, err := in.ReadToken(); token.Kind() {
	case 'n':
		return nil, nil
	case '"':
		return token.String(), nil
	case '0':
		return token.Int()
	case '[':
		replies := []any{}
		err := readElements(in, func() error {
			reply, err := readReply(in)
			replies = append(replies, reply)
			return err
		})
		return replies, err
	case '{':
		reply, err := readTagged(in)
		return reply, cmp.Or(err, expect(in, '}'))
	default:
		return nil, cmp.Or(err, errors.New("a reply is of no known kind"))
	}
}

// readTagged reads the only member of an object, whose name tells the kind of the reply.
func readTagged(in *jsontext.Decoder) (any, error) {
	name, err := in.ReadToken()
	if err != nil {
		return nil, err
	}
	tag := name.String()
	if tag == "map" {
		return readMap(in)
	}
	reply, err := readReply(in)
	switch {
	case err != nil || tag == "set":
		return reply, err
	case tag == "base64":
		bytes, err := base64.StdEncoding.DecodeString(textOf(reply))
		return string(bytes), err
	case tag == "integer":
		return strconv.ParseInt(textOf(reply), 10, 64)
	case tag == "error":
		return ErrorReply(textOf(reply)), nil
	}
	return nil, fmt.Errorf("a reply has the unknown tag %q", tag)
}

func readMap(in *jsontext.Decoder) (map[string]any, error) {
	fields := map[string]any{}
	if err := expect(in, '['); err != nil {
		return nil, err
	}
	err := readElements(in, func() error {
		opened := expect(in, '[')
		name, ofName := readReply(in)
		value, ofValue := readReply(in)
		fields[textOf(name)] = value
		return cmp.Or(opened, ofName, ofValue, expect(in, ']'))
	})
	return fields, err
}

// readElements reads the rest of a list that has begun.
func readElements(in *jsontext.Decoder, readOne func() error) error {
	for in.PeekKind() != ']' {
		if err := readOne(); err != nil {
			return err
		}
	}
	return expect(in, ']')
}

func expect(in *jsontext.Decoder, kind jsontext.Kind) error {
	token, err := in.ReadToken()
	if err == nil && token.Kind() != kind {
		return fmt.Errorf("a reply lacks %v", kind)
	}
	return err
}

func textOf(reply any) string {
	if text, isText := reply.(string); isText {
		return text
	}
	return fmt.Sprint(reply)
}
