global using Tests.Harness;
global using Xunit;
