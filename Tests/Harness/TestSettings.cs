using System.Globalization;

namespace Tests.Harness;

/// <summary>Environment variables that make a test longer or shorter.</summary>
internal static class TestSettings
{
    /// <param name="usual">The value if the variable is not set.</param>
    public static int Number(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { } value ? int.Parse(value, CultureInfo.InvariantCulture) : usual;
}
