/* folder_marks.h - the files that keep a broker from starting in a folder.
 * Backups, restores and recoveries write them. */
#ifndef FOLDER_MARKS_H
#define FOLDER_MARKS_H

/* While a data folder has this folder, its metadata is half replaced. */
#define RECOVER_UNFINISHED "recover.unfinished"
/* While a data folder has this folder, no broker may start in it. */
#define RESTORE_UNFINISHED "restore.unfinished"
/* Only a backup has this file. A broker that started there would damage it. */
#define RESTORE_BACKUP_LOCK "backup.lock"

#endif
