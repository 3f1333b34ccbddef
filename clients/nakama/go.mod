module stadion.dev/nakama

go 1.26.3

require (
	// The oldest version that works. A newer one here would keep a plugin from loading in Nakama 3.39.
	github.com/heroiclabs/nakama-common v1.46.0
	stadion.dev/allocator v0.0.0
)

require google.golang.org/protobuf v1.36.11 // indirect

replace stadion.dev/allocator => ../go
