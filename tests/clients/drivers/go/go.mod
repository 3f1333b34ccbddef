module driver

go 1.27

require stadion.dev/allocator v0.0.0

// ../../packages.ts copies the module there.
replace stadion.dev/allocator => ../package
