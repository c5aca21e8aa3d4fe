using CsCheck;
using Federation.Control.Health;
using Federation.Control.Http;
using Federation.Control.Regions;
using Federation.Control.Topics;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Core.Tenancy.Authentication;
using Hosting;
using Kernel;
using Tests.Unit.Cli;
using Tests.Unit.Control;

namespace Tests.Unit.Access;

/// <summary>Passes, host names, the file of operators, and what operators of tenants see of failures.</summary>
public sealed class AccessRulesTests
{
    private static readonly byte[] Secret = [1, 2, 3];
    private static readonly RecordPass Pass = new("acme", 0, "operator:zoë.b", MayWrite: false, ExpiresMs: 1000);

    [Fact]
    public void A_pass_is_valid_until_it_expires_and_only_as_it_was_issued()
    {
        var header = Pass.ToHeader(Secret);
        Assert.Equal(Pass, RecordPass.Read(Secret, header, 999));
        Assert.Null(RecordPass.Read(Secret, header, 1000));
        Assert.Null(RecordPass.Read([3, 2, 1], header, 0));
        Assert.Null(RecordPass.Read([], Pass.ToHeader([]), 0));
        Gen.Select(Gen.Int[RecordPass.Scheme.Length, header.Length - 1], Gen.Int[0, 5], Gen.String[0, 5]).Sample((at, removed, inserted) =>
            header[..at] + inserted + header[Math.Min(header.Length, at + removed)..] is var changed && (changed == header || RecordPass.Read(Secret, changed, 0) is null));
    }

    [Fact]
    public void A_pass_needs_its_own_tenant_in_a_region_that_it_may_use()
    {
        var ledger = new MemoryLedger(Clock.System);
        Array.ForEach(["eu", "us"], (string region) => ledger.Execute(new FederationCommand.JoinRegion(new(region))));
        ledger.Execute(new FederationCommand.CreateTenant("acme", ["eu"], null));
        SaslStep Admit(RecordPass pass, string region) => new SignInContext(ledger.Image.Tenants, new(region), 0, Secret).AdmitPass(pass.ToHeader(Secret));

        Assert.Equal((Pass.Principal, 1000L), (Admit(Pass, "eu").Identity!.Principal, Admit(Pass, "eu").Identity!.ExpiresAtMs));
        Assert.Contains("may not use region us", Admit(Pass, "us").Failure, StringComparison.Ordinal);
        Assert.Equal(SignInContext.WrongPass, Admit(Pass with { Incarnation = 1 }, "eu").Failure);
    }

    [Theory]
    [InlineData(true, "other.example:8080", "Origin: http://other.example:8080")]
    [InlineData(true, "other.example", "User-Agent: Mozilla/5.0 (X11) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140")]
    [InlineData(true, "other.example", "User-Agent: node|Accept-Language: *")]
    [InlineData(true, "other.example", "Sec-Fetch-Mode: cors|Sec-Fetch-Site: same-origin")]
    [InlineData(true, "localhost.other.example", "Accept-Language: en")]
    [InlineData(true, "127.0.0.1.other.example", "Accept-Language: en")]
    [InlineData(true, "", "Accept-Language: en")]
    [InlineData(false, "other.example", "User-Agent: curl/8.5")]
    [InlineData(false, "other.example", "User-Agent: Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5")]
    [InlineData(false, "host.docker.internal:8081", "User-Agent: node|Accept-Language: *|Sec-Fetch-Mode: cors")]
    [InlineData(false, "LOCALHOST:8080", "Accept-Language: en")]
    [InlineData(false, "fed.localhost", "Accept-Language: en")]
    [InlineData(false, "[::1]:8080", "Accept-Language: en")]
    [InlineData(false, "App.Example:8080", "Accept-Language: en")]
    public void Only_browsers_need_a_trusted_host_name(bool isRefused, string host, string lines)
    {
        var headers = lines.Split('|').Append($"Host: {host}").Select(static line => line.Split(": ", 2)).ToDictionary(static pair => pair[0], static pair => pair[1]);
        Assert.Equal(isRefused, new TrustedHosts(["http://app.example:3000"]).WhyRefused(headers.GetValueOrDefault) is not null);
    }

    [Fact]
    public async Task An_operator_of_tenants_never_becomes_one_of_the_federation_by_a_mistake()
    {
        var file = Path.GetTempFileName();
        try
        {
            foreach (var wrong in (string[])["", ",", "acme,", "Acme", "*"])
            {
                Assert.Equal(2, (await Fed.RunAsync("operator", "bob", "--tenant", wrong, "--file", file)).Code);
            }

            Assert.Equal(0, (await Fed.RunAsync("operator", "bob", "--tenant", "globex,acme", "--tenant", "initech", "--file", file)).Code);
            Assert.Equal(["acme", "globex", "initech"], new Operators(file, null).FindCertificate(File.ReadAllText(file).Split(' ')[2])!.Tenants!);
            foreach (var wrong in (string[])[",", "*", "acme # the shop"])
            {
                File.WriteAllText(file, $"bob admin {Operators.HashOf("b")} {wrong}\n");
                Assert.Throws<InvalidDataException>(() => new Operators(file, null));
            }
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Moves_and_the_problems_of_a_region_name_no_other_tenant()
    {
        var file = Path.GetTempFileName();
        File.WriteAllText(file, $"alice admin {Operators.HashOf("alice")} acme\n");
        await using var api = await ControlApi.StartAsync(operators: new(file, "root"));
        api.Regions["eu"] = new FakeRegion("eu") { Trouble = "the disk is full of globex.orders" };
        api.Ledger.Execute(new FederationCommand.CreateTenant("globex", [], null));
        foreach (var tenant in (string[])["acme", "globex"])
        {
            api.Ledger.Execute(new FederationCommand.CreateTopic(tenant, "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
            api.Ledger.Execute(new FederationCommand.MoveTopic(tenant, "orders", "us"));
        }

        using Bridge.Caller root = new($"{api.Url}", $"{api.Url}", "Bearer root"), alice = new($"{api.Url}", $"{api.Url}", "Bearer alice");
        Assert.Equal("acme", (await alice.GetAsync("/v1/moves")).Each("moves", "tenant"));
        foreach (var path in (string[])["/v1/moves?evidence=true", "/v1/status", "/health"])
        {
            Assert.Contains("globex", (await root.GetAsync(path)).Text, StringComparison.Ordinal);
            Assert.DoesNotContain("globex", (await alice.GetAsync(path)).Ok().ToJsonString(), StringComparison.Ordinal);
        }

        File.Delete(file);
    }

    [Fact]
    public void Findings_and_errors_of_mirrors_name_no_other_tenant()
    {
        PartitionMirrorStatus[] mirrors =
        [
            .. Enumerable.Range(0, 20).Select(static n => Mirror($"globex.t{n}", MirrorFault.Refused, "refused")), Mirror("acme.orders", MirrorFault.Refused, "refused"),
            Mirror("acme.clicks", MirrorFault.Link, "a batch of globex.t0 is damaged"),
        ];
        var us = new RegionReport(mirrors, new Dictionary<string, string?> { ["globex.new"] = "no room" }, [.. MirrorChecks.Of(mirrors, FederationImage.Empty)]);
        (RegionAddresses, RegionReport)[] regions = [(new(new("eu")), RegionReport.Unreachable("globex") with { SilentSinceMs = 1 }), (new(new("us")), us)];

        var status = FederationStatus.Describe("us", regions, null, null, FederationImage.Empty, 0, static tenant => tenant == "acme");
        Assert.Equal(["region-unreachable eu 0", "mirror-refused acme.orders 0"], status.Findings!.Select(static finding => $"{finding.Code} {finding.Subject.Name} {finding.More}"));
        Assert.DoesNotContain("globex", System.Text.Json.JsonSerializer.Serialize(status), StringComparison.Ordinal);
        Assert.Equal(
            ["no records arrive from eu", "refused"], new ReportedMirrors([(new("us"), us)]).Partitions(static tenant => tenant == "acme", hidesLinkErrors: true).Select(static mirror => mirror.Error));

        static PartitionMirrorStatus Mirror(string topic, MirrorFault fault, string error) => new(topic, 0, "eu", "us", MirrorState.Failed, -1, -1, -1, error) { Fault = fault };
    }
}
