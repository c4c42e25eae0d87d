module parley.example/parley.git/api/go

go 1.27
