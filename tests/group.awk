# awk -v out=FILE -f group.awk TEST...: joins test files into one source. Each goes into a namespace
# of its own, so that their names do not meet. Messages of compiler and tests name the original files.
BEGIN {
  of_parley = "^namespace parley[a-z_:]* [{]$"
  for (i = 1; i < ARGC; i++) {
    count = opens_namespace = is_wrapped = 0
    while ((getline lines[count + 1] <ARGV[i]) > 0) opens_namespace += lines[++count] ~ of_parley
    print "#line 1 \"" ARGV[i] "\"" >out
    for (n = 1; n <= count; n++) {
      line = lines[n]
      if (line ~ of_parley) sub(/ [{]$/, "::file" i " {", line)
      if (!opens_namespace && !is_wrapped && line ~ /^[A-Za-z]/) {
        line = "namespace file" i " { " line
        is_wrapped = 1
      }
      print line >out
    }
    if (is_wrapped) print "}" >out
  }
}
