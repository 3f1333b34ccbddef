module stadion.dev/runner

go 1.27
