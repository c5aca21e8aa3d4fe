using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed credential …`: user names and passwords with which a tenant's clients sign in, in all its regions.</summary>
internal static class CredentialCommands
{
    private static readonly Argument<string> Name = new("name") { Description = "The credential; clients sign in as TENANT.NAME" };
    private static readonly Option<string> Tenant = new("--tenant") { Description = "The tenant that owns the credential", Required = true };

    public static Command Build()
    {
        var credential = new Command("credential", "Credentials of a tenant's clients");
        credential.Aliases.Add("credentials");
        credential.Add(Create());
        credential.Add(Rotate());
        credential.Add(PasswordImportCommand.Build(Tenant));
        credential.Add(new Command("revoke", "Removes a credential and closes its connections in all regions") { Name, Tenant }.Does(async (client, parsed, _, cancel) =>
        {
            var call = CredentialCalls.Revoke(parsed.GetValue(Tenant)!, parsed.GetValue(Name)!);
            var (_, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Output.Say($"credential {parsed.GetValue(Name)} of tenant {parsed.GetValue(Tenant)} is revoked{(code == ExitCode.Partial ? ", but not yet in all regions" : "")}");
            return code;
        }));
        return credential;
    }

    private static Command Create()
    {
        var principal = new Option<string?>("--principal") { Description = "Its clients' principal in ACLs, without 'User:' (default: the credential's name)" };
        var region = new Option<string?>("--region")
        {
            Description = "Where its clients run. They get a standby for that region (default: the region of all the tenant's homes)",
            CustomParser = RegionNames.Read,
        };
        var noStandby = new Option<bool>("--no-standby") { Description = "Give it no standby of its own: it is for several regions" };
        var command = new Command("create", "Creates a credential, and shows its password once")
        {
            Name, Tenant, principal, region, noStandby,
        };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            var (usual, hasStandby) = (parsed.GetValue(region), !parsed.GetValue(noStandby));
            if (usual is not null && !hasStandby)
            {
                throw new CliException("--region gives the credential a standby, so it cannot be used with --no-standby", ExitCode.Usage);
            }

            var body = new CreateCredentialBody { Name = parsed.GetValue(Name), Principal = parsed.GetValue(principal) };
            var call = CredentialCalls.Create(parsed.GetValue(Tenant)!, body, usual, hasStandby);
            var (made, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(made, format);
            var isMissing = usual is not null && made.Bootstrap.Count > 1 && made.Standby?.From != usual;
            if (isMissing || (hasStandby && made is { Standby: null, Bootstrap.Count: > 1 } && format == Output.Table))
            {
                Output.Say($"Its clients have no standby{(usual is null ? "" : $" for the loss of {usual}")}. `fed clients standby STANDBY "
                    + $"--tenant {made.Tenant} --principal {made.Principal} --region {usual ?? "REGION"}` adds one.");
            }
            else if (made.Standby is { } standby && usual is null)
            {
                Output.Say(ClientConfigCommand.Explain(made, standby));
            }

            return isMissing ? ExitCode.Partial : code;
        });
    }

    private static Command Rotate()
    {
        var overlap = new Option<long?>("--overlap")
        {
            Description = "How long the previous password still works, as 30m, 24h or a number of seconds (default: 1d)",
            CustomParser = NumberOption.ReadSeconds,
        };
        var yes = new Option<bool>("--yes") { Description = "Also if that ends the overlap of the last rotation early" };
        var command = new Command("rotate", "Replaces a credential's password, and shows the new one once") { Name, Tenant, overlap, yes };
        return command.Does(async (client, parsed, format, cancel) =>
        {
            var body = new RotateCredentialBody { OverlapSeconds = parsed.GetValue(overlap) };
            var call = CredentialCalls.Rotate(parsed.GetValue(Tenant)!, parsed.GetValue(Name)!, body, parsed.GetValue(yes));
            var (made, code) = await client.SendAsync(call, cancel).ConfigureAwait(false);
            Print(made, format);
            return code;
        });
    }

    private static void Print(IssuedCredential issued, string format)
    {
        Output.Print(issued, TenantJson.Default.IssuedCredential, format, ["FIELD", "VALUE"],
        [
            .. issued.Bootstrap.Select(region => new[] { $"bootstrap ({region.Key})", region.Value }),
            ["security protocol", issued.SecurityProtocol], ["mechanism", issued.Mechanism], ["username", issued.Username], ["password", issued.Password],
        ]);
        if (format == Output.Table)
        {
            Output.Say("The password is not shown again. `-o json` prints what `fed client-config` takes.");
        }
    }
}
