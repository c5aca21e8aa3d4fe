using Federation.Cli.SignOn;
using Protocol.Contracts.Control;
using YamlDotNet.RepresentationModel;

namespace Federation.Cli.Tenants;

internal sealed partial class TenantFile
{
    private DescribedRules? _rules;

    /// <summary>Reads the one document that has all rules for single sign-on.</summary>
    private void ReadRules(YamlMappingNode document)
    {
        const string Key = DescribedRules.Key;
        if (_rules is not null)
        {
            Mistake(document, $"{_rules.File} has `{Key}` too; one document must have all rules, because it removes the others");
            return;
        }

        _lines = new(StringComparer.Ordinal);
        Each(document, "", new()
        {
            // A file that was cut off must not remove all rules.
            [Key] = value => _rules = value is YamlMappingNode
                ? new(_file, [.. Entries(value, Key).Select(entry => Rule(entry.Name, entry.Value))], _lines)
                : Mistake<DescribedRules>(value, "write the rules by their names, or {} to remove all"),
        });
    }

    private SignInRuleResource Rule(string name, YamlNode node)
    {
        var (rule, path) = (new SignInRuleResource(name, Provider: null, Claims: [], Role: ""), $"{DescribedRules.Key}/{name}/");
        Each(node, path, new()
        {
            ["provider"] = value => rule = rule with { Provider = Text(value, "a provider's name") },
            ["claims"] = value => rule = rule with
            {
                Claims = [.. Texts(value, $"{path}claims", "one value").Select(static claim => $"{claim.Key}={claim.Value}")],
            },
            ["role"] = value => rule = rule with { Role = Text(value, "viewer or admin") ?? "" },
            ["tenants"] = value => rule = rule with { Tenants = List(value, $"{path}tenants") },
            ["federation"] = value => rule = rule with { Federation = IsTrue(value) },
        });
        return rule;
    }
}
