package parley

import (
	"encoding/hex"
	"os"
	"strconv"
	"strings"
	"testing"
)

func contextOf(hexBytes string) Context {
	return Context(base64URL.EncodeToString(must(hex.DecodeString(hexBytes))))
}

func TestTokenIsThatOfAllLibraries(t *testing.T) {
	var held tokens
	for line := range strings.SplitSeq(string(must(os.ReadFile("../../tests/golden/session_token.txt"))), "\n") {
		switch words := strings.Split(line, " "); words[0] {
		case "holds":
			held.replace(keyID(words[1], words[2]), nil, contextOf(words[3]))
		case "token":
			parsed, ok := parseToken(` "` + words[1] + `"`)
			equal(t, []any{held.text(DefaultTokenSize), parsed, ok}, []any{words[1], held, true})
		case "malformed":
			if _, ok := parseToken(words[2]); ok {
				t.Errorf("the token %s is accepted", words[1])
			}
		}
	}
	equal(t, len(held), 3)
}

func TestSessionAndTokenKeepTheKeysThatWereUsedLast(t *testing.T) {
	db, _ := mocks(t, Config{}, healthy)
	session := db.Session("")
	for i := range 2000 {
		session.replace(keyID("default", strconv.Itoa(i)), nil, Info{Context: contextOf(strings.Repeat("01", 22))})
	}
	equal(t, len(session.tokens), maxSessionKeys)
	for _, size := range []int{100, DefaultTokenSize, maxTokenSize, 1 << 20} {
		token := session.Token(size)
		equal(t, len(token) <= size && !db.Session(token).HasBadToken(), true)
		equal(t, []bool{session.TokenHolds("default", "1999", size), session.TokenHolds("default", "1000", size)}, []bool{true, false})
	}
}
