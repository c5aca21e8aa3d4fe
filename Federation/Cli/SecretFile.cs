namespace Federation.Cli;

/// <summary>Files with passwords or private keys.</summary>
internal static class SecretFile
{
    /// <summary>Creates a file that only its owner can read. If the file exists, replaces its content and keeps its permissions.</summary>
    public static FileStream Create(string path)
    {
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    /// <summary>Writes a text into such a file.</summary>
    public static void Write(string path, string text)
    {
        using var writer = new StreamWriter(Create(path));
        writer.Write(text);
    }
}
