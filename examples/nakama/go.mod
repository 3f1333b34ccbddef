module example.com/nakama-plugin

go 1.26.5

require (
	// Exactly the version in Nakama 3.40.
	github.com/heroiclabs/nakama-common v1.47.0
	stadion.dev/nakama v0.0.0
)

require (
	google.golang.org/protobuf v1.36.11 // indirect
	stadion.dev/allocator v0.0.0 // indirect
)

replace (
	stadion.dev/allocator => ../../clients/go
	stadion.dev/nakama => ../../clients/nakama
)
