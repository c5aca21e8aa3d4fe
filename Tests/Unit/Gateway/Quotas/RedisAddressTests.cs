using System.Collections;
using Federation.Standalone.Run;
using Kernel.Machines;
using QuotaService.Service.Store;
using StackExchange.Redis;

namespace Tests.Unit.Quotas;

public sealed class RedisAddressTests
{
    [Theory]
    [InlineData("redis://cache.example", "cache.example:6379", null, null, false, null)]
    [InlineData("rediss://quotas:p%40ss,a=b:c@cache.example:6380/2", "cache.example:6380", "quotas", "p@ss,a=b:c", true, 2)]
    [InlineData("REDIS://:secret@[fd00::7]:7000/\n", "[fd00::7]:7000", null, "secret", false, null)]
    [InlineData("redis://secret@10.0.0.1", "10.0.0.1:6379", null, "secret", false, null)]
    [InlineData("redis_1:6379,password=a://b,ssl=true", "redis_1:6379", null, "a://b", true, null)]
    public void An_address_is_a_URL_or_a_list(string text, string server, string? user, string? password, bool hasTls, int? database)
    {
        var options = RedisAddress.Parse(text);
        Assert.Equal(
            (server, user, password, hasTls, database),
            (EndPointCollection.ToString(Assert.Single(options.EndPoints)), options.User, options.Password, options.Ssl, options.DefaultDatabase));
        Assert.Equal(password is not null, RedisAddress.HasPassword(text));
    }

    [Theory]
    [InlineData("http://:hunter2@cache.example")]
    [InlineData("redis://:hunter2@a:6379,b:6379")]
    [InlineData("redis://:hunter2@cache.example/quotas")]
    [InlineData("redis://:hunter2@cache.example?ssl=true")]
    [InlineData("redis://cache.example:6379,password=hunter2")]
    [InlineData("hunter2@cache.example:6379")]
    [InlineData("cache.example:6379,pasword=hunter2")]
    [InlineData("cache.example:6379,ssl=hunter2")]
    [InlineData("cache.example:port,password=hunter2")]
    [InlineData("password=hunter2")]
    public void The_check_refuses_an_invalid_address_without_showing_its_password(string text)
    {
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", "region: eu\n", new Hashtable { ["FED_QUOTA_STORE"] = text }));
        Assert.Null(options);
        var mistake = $"{Assert.Single(mistakes)}";
        Assert.Contains("quota.store", mistake, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", mistake, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_text_names_servers_or_is_refused()
    {
        const int Seed = 31;
        string[] parts = ["redis://", "rediss://", "host", "10.0.0.1", "[::1]", ":", "6379", "99999999999", "@", "/", ",", "=", "password=", "ssl=", "$INFO=", "%", "!", "?", " ", "ü", "-", "["];
        var prng = new Prng(Seed);
        for (var i = 0; i < 3000; i++)
        {
            var text = string.Concat(Enumerable.Range(0, prng.Next(7)).Select(_ => parts[prng.Next(parts.Length)]));
            var failure = Record.Exception(() => Assert.True(RedisAddress.WhyInvalid(text) is not null || RedisAddress.Parse(text).EndPoints.Count > 0));
            Assert.True(failure is null, $"seed {Seed}, '{text}': {failure}");
        }

        Assert.NotNull(RedisAddress.WhyInvalid("host,password=" + new string('x', RedisAddress.MaxChars)));
    }
}
