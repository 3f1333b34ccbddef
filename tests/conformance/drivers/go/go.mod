module driver

go 1.27

require stadion.dev/sdk v0.0.0

// sdks/go.ts copies the module there.
replace stadion.dev/sdk => ../package
