module confman.invalid/contract

go 1.22

require confman.invalid/confman v0.6.0

replace confman.invalid/confman => ../../../src/sdk/go
