using Protocol.Contracts.Control;

namespace Federation.Cli.SignOn;

/// <summary>All rules for single sign-on, as a file of `fed apply` describes them.</summary>
/// <param name="Lines">Line numbers by path: the key, and the key with a slash and a rule's name.</param>
internal sealed record DescribedRules(string File, SignInRuleResource[] Rules, IReadOnlyDictionary<string, int> Lines)
{
    public const string Key = "sign-in-rules";

    /// <summary>Replaces the federation's rules with these. The changes have no tenant. Throws <see cref="CliException"/>.</summary>
    public async Task<ControlAnswer<ApplyChange[]>> ApplyAsync(ControlClient client, bool isDryRun, CancellationToken cancel)
    {
        try
        {
            var (result, code) = await client.SendAsync(SignOnCalls.SetRules(new(Rules, true, isDryRun)), cancel).ConfigureAwait(false);
            return new(Array.ConvertAll(result.Changes, Describe), code);
        }
        catch (CliException e) when (isDryRun && e.ExitCode == ExitCode.Usage)
        {
            var wrong = Array.Find(Rules, rule => e.Message.StartsWith($"rule {rule.Name}:", StringComparison.Ordinal));
            var line = Lines[wrong is null ? Key : $"{Key}/{wrong.Name}"];
            throw new CliException($"nothing was changed:\n{new Tenants.FileMistake(File, line, e.Message)}", ExitCode.Usage);
        }
    }

    private static ApplyChange Describe(SignInRuleChange change)
    {
        var action = change switch { { Before: null } => "add", { After: null } => "remove", _ => "change" };
        return new("", action, $"sign-in rule {change.Name}", change.Before, change.After);
    }
}
