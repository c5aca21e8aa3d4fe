using Loadtests.Scenarios;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Tests.Harness;

namespace Tests.Unit.Load;

/// <summary>The NBomber scripts compile against NBomber's signatures. Skipped if the shared folder lacks them. The package itself is not needed.</summary>
public sealed class NBomberScriptTests
{
    /// <summary>The few types of Serilog that the signatures mention.</summary>
    private const string Serilog = "namespace Serilog { public interface ILogger; public class LoggerConfiguration; } namespace Serilog.Events { public enum LogEventLevel { Verbose } }";

    [Fact]
    public void Every_script_compiles_against_the_signatures()
    {
        var signatures = RealParts.SharedFile(Path.Combine("reference", "nbomber-signatures", "Signatures.cs"));
        var platform = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => (MetadataReference)MetadataReference.CreateFromFile(path)).ToList();
        using var assembly = new MemoryStream();
        var options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary);
        var usings = "global using System; global using System.Collections.Generic; global using System.Linq; global using System.Threading; global using System.Threading.Tasks;";
        var compiled = CSharpCompilation.Create("NBomber", [Parse(File.ReadAllText(signatures)), Parse(Serilog), Parse(usings)], platform, options).Emit(assembly);
        Assert.True(compiled.Success, string.Join('\n', compiled.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error)));
        var nbomber = MetadataReference.CreateFromImage(assembly.ToArray());

        var scripts = Directory.GetFiles(Path.Combine(SourceTree.Root, "Loadtests", "nbomber"), "*.cs");
        Assert.NotEmpty(scripts);
        foreach (var script in scripts)
        {
            var text = File.ReadAllText(script);
            Assert.Contains("#:package NBomber\n", text, StringComparison.Ordinal);
            Assert.Contains("#:property PublishAot=false\n", text, StringComparison.Ordinal);
            var program = CSharpCompilation.Create(
                Path.GetFileNameWithoutExtension(script),
                [Parse(text), Parse(usings)],
                [.. platform, nbomber],
                new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));
            var wrong = program.GetDiagnostics().Where(d => d.Severity >= DiagnosticSeverity.Warning).ToList();
            Assert.True(wrong.Count == 0, $"{Path.GetFileName(script)}:\n{string.Join('\n', wrong)}");
        }
    }

    private static SyntaxTree Parse(string text) =>
        CSharpSyntaxTree.ParseText(text, new CSharpParseOptions(LanguageVersion.CSharp14).WithFeatures([new("FileBasedProgram", "true")]));
}
