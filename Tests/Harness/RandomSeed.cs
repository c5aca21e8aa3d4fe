using System.Globalization;
using System.Reflection;
using Xunit;

namespace Tests.Harness;

/// <summary>The seed of a random test. The test's output has it, with the command that repeats the test. The variable SEED sets it.</summary>
internal static class RandomSeed
{
    /// <summary>Returns the seed of the running test.</summary>
    /// <param name="usual">The seed without the variable. Null: another one in each run.</param>
    /// <param name="variables">Further variables that the run depends on, such as "KILLS=20".</param>
    public static int Choose(int? usual = null, string variables = "")
    {
        // .ci/long sets FROM_SEED for all tests, because SEED would limit a simulation to one run.
        var seed = (Environment.GetEnvironmentVariable("SEED") ?? Environment.GetEnvironmentVariable("FROM_SEED")) is { Length: > 0 } given
            ? int.Parse(given, CultureInfo.InvariantCulture)
            : usual ?? Random.Shared.Next(1, 1_000_000_000);
        var test = TestContext.Current;
        var project = Assembly.GetExecutingAssembly().GetName().Name!.Replace('.', '/');
        test.TestOutputHelper?.WriteLine(
            $"To repeat: {$"SEED={seed} {variables}".TrimEnd()} dotnet test --project {project} -c Release -- --filter-method {test.TestClass?.TestClassName}.{test.TestMethod?.MethodName}");
        return seed;
    }
}
