using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Programs that were compiled against an <see cref="EarlierRelease"/> run with this build.</summary>
public sealed class PublicTypesTests
{
    [Fact]
    public async Task No_public_type_or_member_of_the_release_is_missing_or_changed()
    {
        Type[] ofFrameworks = [typeof(object), typeof(Microsoft.AspNetCore.Http.HttpContext)];
        string[] arguments =
        [
            "msbuild", Path.Combine(SourceTree.Root, "Tests", "World", "PublicTypes.xml"), "-nologo", "-v:q",
            $"-p:Earlier={EarlierRelease.Programs()}", $"-p:Current={Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory)}",
            $"-p:Frameworks={string.Join('|', ofFrameworks.Select(static type => Path.GetDirectoryName(type.Assembly.Location)))}",
        ];
        var ended = await Run.AsyncToEnd("dotnet", arguments, Run.Limit);
        Assert.True(ended.ExitCode == 0, $"Keep these as obsolete members in the project's folder Compatibility:\n{ended.Output}");
    }
}
