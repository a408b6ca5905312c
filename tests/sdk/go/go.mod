module confman.invalid/contract

go 1.27

require confman.invalid/confman v0.7.0

replace confman.invalid/confman => ../../../src/sdk/go
