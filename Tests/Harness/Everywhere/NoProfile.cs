using System.Runtime.CompilerServices;

namespace Tests.Harness;

/// <summary>Keeps tests, and the programs that they start, away from the developer's own profiles.</summary>
internal static class NoProfile
{
    [ModuleInitializer]
    internal static void Apply()
    {
        Environment.SetEnvironmentVariable(
            "FED_PROFILE_FILE", Path.Combine(Path.GetTempPath(), $"fed-{Guid.NewGuid():N}", "profiles.json"));
        Array.ForEach(["FED_PROFILE", "FED_TENANT", "FED_CREDENTIAL"], static name => Environment.SetEnvironmentVariable(name, null));
    }
}
