module stadion.dev/sdk

go 1.27
