using CsCheck;
using Federation.Core.Tenancy.Acls;
using Kernel;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Tests.Unit.Tenancy;

public sealed class ChoiceTests
{
    private static readonly Gen<AclOperation> Operations = Gen.Enum<AclOperation>();

    [Theory]
    [InlineData("DESCRIBE_CONFIGS", AclOperation.DescribeConfigs)]
    [InlineData(" describe-configs ", AclOperation.DescribeConfigs)]
    [InlineData("3", null)]
    [InlineData("-read", null)]
    [InlineData("read-", null)]
    [InlineData("_", null)]
    [InlineData("", null)]
    [InlineData(null, null)]
    public void Only_names_are_members_of_an_enum(string? text, AclOperation? expected) => Assert.Equal(expected, Choice.Find<AclOperation>(text));

    [Fact]
    public void Every_member_is_found_in_any_mixture_of_cases() => Operations.Select(Gen.Int).Sample((operation, upper) =>
        Choice.Find<AclOperation>(string.Concat($"{operation}".Select((letter, i) => (upper >> i) % 2 == 0 ? char.ToLowerInvariant(letter) : char.ToUpperInvariant(letter))))
            == operation);

    [Fact]
    public void A_list_is_never_one_member() => Operations.Select(Operations, Gen.OneOf(",", ", ", " ")).Sample((first, second, between) =>
        Choice.Find<AclOperation>($"{first}{between}{second}") is null && Choice.Split($"{first}{between}{second}").SequenceEqual([$"{first}", $"{second}"]));

    [Fact]
    public void No_text_throws() => Gen.String.Sample(text => Choice.Find(text, "table", "json") is null or "table" or "json");

    [Fact]
    public void Product_code_cannot_use_any_parser_of_System_Enum()
    {
        var parsers = CSharpCompilation.Create("any", references: [MetadataReference.CreateFromFile(typeof(Enum).Assembly.Location)])
            .GetSpecialType(SpecialType.System_Enum).GetMembers()
            .Where(static member => member is { Name: "Parse" or "TryParse", DeclaredAccessibility: Accessibility.Public })
            .Select(static member => member.GetDocumentationCommentId()!).ToList();
        Assert.NotEmpty(parsers);
        Assert.Empty(parsers.Except(File.ReadLines(Path.Combine(SourceTree.Root, "BannedSymbols.Product.txt")).Select(static line => line.Split(';')[0])));
    }
}
