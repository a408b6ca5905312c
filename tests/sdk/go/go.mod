module confman.invalid/contract

go 1.22

require confman.invalid/confman v0.7.0

replace confman.invalid/confman => ../../../src/sdk/go
