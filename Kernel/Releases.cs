namespace Kernel;

/// <summary>Which releases can run in one federation.</summary>
public static class Releases
{
    /// <summary>Follows the name of a process that is refused.</summary>
    public const string TooOld = "runs a version from before commit d0d43aa: stop all processes, and start them with the new version";
}
