namespace Tests.World.Harness;

/// <summary>The release with which tests compare this build. `.ci/release COMMIT` builds one, and prints its folder.</summary>
internal static class EarlierRelease
{
    /// <summary>The folder with its programs, from the variable EARLIER_RELEASE. Without it, the test is skipped.</summary>
    public static string Programs()
    {
        var folder = Environment.GetEnvironmentVariable("EARLIER_RELEASE");
        RealParts.Need(Directory.Exists(folder), "an earlier release (EARLIER_RELEASE, from .ci/release)");
        return folder!;
    }
}
