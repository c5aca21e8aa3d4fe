using System.Diagnostics;
using CsCheck;
using Federation.WebConsole;
using Federation.WebConsole.Api;
using Federation.WebConsole.Changes;
using Federation.WebConsole.Pages;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

public sealed class ConsoleTextTests
{
    [Fact]
    public async Task A_shell_passes_each_value_of_a_command_on_as_it_is()
    {
        string[] values = ["plain", "-dash", "it's", "$(echo x) `echo y` $HOME", "a b;c|d&e>f", "*", "~", "=ls", "line\nend\t'\\", "\u001b[0m\u0003", "ü", "!!"];
        var command = new FedCommand("group delete", values).With("--tenant", "a b").ToString();
        Assert.DoesNotContain(command, char.IsControl);
        using var shell = Process.Start(new ProcessStartInfo(RealParts.Program("bash"), ["-c", $"fed() {{ printf '%s\\0' \"$@\"; }}; {command}"]) { RedirectStandardOutput = true })!;
        var words = (await shell.StandardOutput.ReadToEndAsync()).Split('\0');
        Assert.Equal(["group", "delete", "--tenant", "a b", "--", .. values, ""], words);
    }

    [Theory]
    [InlineData("@g")]
    [InlineData("#")]
    [InlineData("/h")]
    [InlineData("--tenant")]
    public async Task Fed_reads_any_name_of_a_command_as_a_name(string name)
    {
        await using var server = await Cli.Fed.ServerAsync(500, "text/plain", "");
        var command = new FedCommand("group describe", name).With("--tenant", name).With("--url", server.Url).ToString();
        await Cli.Fed.RunAsync(command.Replace("'", "", StringComparison.Ordinal).Split(' ')[1..]);
        Assert.StartsWith($"/v1/groups/{Uri.EscapeDataString(name)}?lag=true&tenant={Uri.EscapeDataString(name)}", Assert.Single(server.Requests).Target, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2026-12-29 08:19:30", "2026-12-29 08:19:30Z")]
    [InlineData("2026-12-29 08:19:30.123 UTC", "2026-12-29 08:19:30.123Z")]
    [InlineData("2026-12-29T09:19+01:00", "2026-12-29T09:19+01:00")]
    [InlineData("2h", "2h")]
    public void A_time_without_a_zone_is_in_utc(string text, string expected) => Assert.Equal(expected, Show.WithZone(text));

    [Theory]
    [InlineData("POST", "/v1/tenants/acme/passes", "Open records and schemas")]
    [InlineData("DELETE", "/V1/Topics/passes/", "Delete a topic")]
    [InlineData("DELETE", "/v1/topics", "Another request")]
    public void An_entry_of_the_audit_log_is_named_by_its_route(string method, string path, string words) => Assert.Equal(words, AuditWords.Of(method, path));

    [Fact]
    public void An_address_escapes_its_values_and_leaves_out_empty_ones() =>
        Assert.Equal("/v1/groups/a%2Fb%3Fc/reset?tenant=x%26y%3D&lag=true", Address.Of($"/v1/groups/{"a/b?c"}/reset?tenant={"x&y="}&topic={null}&lag={true}&all={false}"));

    [Fact]
    public void A_cookie_opens_only_unchanged_with_its_secret_and_for_its_purpose()
    {
        var seal = new CookieSeal("one"u8, TimeProvider.System);
        var value = seal.Seal("token", "session", DateTimeOffset.MaxValue);
        Assert.Equal("token", new CookieSeal("one"u8, TimeProvider.System).Open(value, "session"));
        Assert.Null(new CookieSeal("two"u8, TimeProvider.System).Open(value, "session"));
        Assert.Null(seal.Open(value, "pass"));
        Gen.Select(Gen.Int[0, value.Length - 2], Gen.String).Sample((at, rest) => Assert.Null(seal.Open(value[..at] + rest, "session")), iter: 500);
    }

    [Theory]
    [InlineData("retention.ms", "604800000", "7 days")]
    [InlineData("retention.bytes", "-1", "no limit")]
    [InlineData("local.retention.ms", "-2", "the same as retention.ms")]
    [InlineData("segment.bytes", "1073741824", "1.1 GB")]
    [InlineData("cleanup.policy", "delete", null)]
    public void Settings_are_shown_with_units(string name, string value, string? shown) => Assert.Equal(shown, Show.Setting(name, value));

    [Theory]
    [InlineData("produce", 30, 0, 0.6, "ok")]
    [InlineData("produce", 45, 700, 0.9, "throttled")]
    [InlineData("produce", 5, 700, 0.1, "ok")]
    [InlineData("storage", 60, 0, 0.6, "ok")]
    [InlineData("storage", 100, 0, 1, "reached")]
    public void Rates_are_shared_by_the_regions_and_storage_is_not(string dimension, long used, long pausedMs, double share, string state)
    {
        var quota = new QuotaResource { Tenant = "acme", Dimension = dimension, Limit = "100", Rate = 100 };
        var use = new QuotaUsageResource { Quota = quota, Region = "eu", Used = used, ThrottledMs = pausedMs, WaitMs = 0 };
        var limit = Assert.Single(LimitUse.Of([quota], [use, use with { Region = "us" }]));
        Assert.Equal((share, state), (limit.Share, limit.State));
    }
}
