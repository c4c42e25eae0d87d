#!/bin/sh
# man_page.sh PROGRAM SECTION: the manual page of parleyd or parley, compressed, on standard output.
# All of it is what the program says of itself: its help, that of each verb, and its options.
set -e
program=$1
name=${program##*/}
section=$2

# Help as CLI11 prints it, in roff: headings, entries with their text, and paragraphs.
roff() {
  awk '
    { gsub(/\\/, "\\e"); gsub(/-/, "\\-"); sub(/^[.\047]/, "\\\\\\&&") }
    /^Usage: / { print ".PP\n\\fB" substr($0, 8) "\\fR\n.PP"; next }
    /^[^ ].*:$/ { print ".PP\n\\fI" $0 "\\fR"; next }
    /^  [^ ]/ {
      sub(/^ +/, "")
      text = ""
      if (match($0, /  +/)) {
        text = "\n" substr($0, RSTART + RLENGTH)
        $0 = substr($0, 1, RSTART - 1)
      }
      print ".TP\n\\fB" $0 "\\fR" text
      next
    }
    /^$/ { print ".PP"; next }
    { sub(/^ +/, ""); print }'
}

# One row of the table of tuning options: | `name` | default | bounds | what it does | `former name` |
options() {
  "$program" --print-options | awk -F ' *[|] *' '
    NR > 2 { gsub(/`/, ""); gsub(/-/, "\\-")
             print ".TP\n\\fB" $2 "\\fR [" $3 "; " $4 "]\n" $5
             if ($6 != "") print "Its former name " $6 " works too." }'
}

# Every verb, also those below another, as the completion script has them: /hints/drop
verbs() {
  "$program" completion bash | sed -n 's/^ *\(\/.*\)) place=.*/\1/p' | tr '|' '\n'
}

page() {
  echo ".TH $name $section \"\" \"$("$program" --version)\""
  echo ".SH NAME"
  "$program" --help | sed -n "1s/^$name: /$name \\\\- /p" | grep .
  echo ".SH DESCRIPTION"
  "$program" --help | sed 1d | roff
  if [ "$name" = parleyd ]; then
    echo ".SH TUNING OPTIONS"
    echo "Each with its default and bounds."
    options
    echo ".SH SEE ALSO"
    echo ".BR parley (1)"
  else
    echo ".SH VERBS"
    for verb in $(verbs); do
      words=$(echo "$verb" | tr / ' ')
      echo ".SS \"$name$words\""
      # shellcheck disable=SC2086  # a verb may be two words
      "$program" $words --help | roff
    done
    echo ".SH SEE ALSO"
    echo ".BR parleyd (8)"
  fi
}

# Not in one pipe, which would hide that a program failed.
text=$(page)
printf '%s\n' "$text" | gzip -9n
